namespace Milena.Sql.Functions;

/// <summary>
/// Classifies the functions of ksqlDB's dialect by how much memory they allocate relative to their arguments. A test
/// measures every function against this table.
/// </summary>
internal static class FunctionGrowth
{
    public static Growth Of(string name) => name switch
    {
        "LEN" or "INSTR" or "ELT" or "FIELD" or "COALESCE" or "IFNULL" or "AS_VALUE" or "ARRAY_LENGTH" or "EXPLODE"
            or "ABS" => Growth.None,
        "TRIM" or "SUBSTRING" or "SLICE" or "SPLIT" or "ARRAY_CONCAT" or "ARRAY_CONTAINS" or "TRANSFORM" or "FILTER" =>
            Growth.Copy,
        _ => Growth.Usual,
    };
}

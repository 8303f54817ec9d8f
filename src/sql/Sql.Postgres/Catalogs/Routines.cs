using Milena.Sql.Functions;
using Milena.Sql.Postgres.Functions;
using Milena.Sql.Postgres.Parsing;
using Cells = (string Column, object? Value)[];

namespace Milena.Sql.Postgres.Catalogs;

/// <summary>A row of pg_proc.</summary>
/// <param name="Form">
/// The overload that implements the function. Null for the I/O functions of types, which are listed in the catalog but
/// cannot be called.
/// </param>
internal sealed record Routine(
    long Oid, string Name, IReadOnlyList<PgTypeEntry> Parameters, PgTypeEntry Result, PgForm? Form)
{
    public string Arguments => string.Join(", ", Parameters.Select(FormatParameter));

    public string Returns => Form is { IsTable: true } ? $"SETOF {Result.Shown}" : Result.Shown;

    /// <summary>The name and parameter types, in the text format of <c>regprocedure</c>.</summary>
    public string Signature =>
        $"{PgNames.QuoteIfNeeded(Name)}({string.Join(',', Parameters.Select(type => type.Shown))})";

    private string FormatParameter(PgTypeEntry type, int index)
    {
        var isVariadic = Form is { IsVariadic: true } && index == Parameters.Count - 1;
        return isVariadic ? "VARIADIC " + type.Shown : type.Shown;
    }
}

/// <summary>
/// The functions listed in pg_proc: the dialect's scalar and set-returning functions, and the I/O functions that
/// pg_type refers to.
/// </summary>
internal static class Routines
{
    /// <summary>The start of a range of OIDs that PostgreSQL does not use.</summary>
    private const long FirstOid = 8000;

    public static IReadOnlyList<Routine> All { get; } = CreateAllRoutines();

    private static ILookup<string, Routine> ByName { get; } = All.ToLookup(routine => routine.Name);

    public static Routine? Find(long oid) =>
        oid >= FirstOid && oid < FirstOid + All.Count ? All[(int)(oid - FirstOid)] : null;

    /// <summary>Finds a function by its name alone, as <c>regproc</c> does.</summary>
    /// <returns>Null if no function, or more than one overload, has the name.</returns>
    public static Routine? FindByName(string name) => ByName[name].ToList() is [var only] ? only : null;

    /// <summary>Finds a function by a text such as <c>lpad(text, integer)</c>.</summary>
    public static Routine? FindBySignature(string text)
    {
        if (text.Split('(', 2, StringSplitOptions.TrimEntries) is not [var name, [.. var list, ')']])
        {
            throw SqlError.Of(
                SqlError.InvalidTextRepresentation,
                $"\"{text}\" needs the types of the function's arguments, in parentheses");
        }

        var types = list.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
            .Select(TypeNames.Find);
        var nameParts = PgSchemas.Split(name, '.');
        if (nameParts is not ([_] or [PgSchemas.Catalog, _]))
        {
            return null;
        }

        return ByName[nameParts[^1]].FirstOrDefault(routine => types.SequenceEqual(routine.Parameters));
    }

    /// <summary>
    /// Returns the OID of an I/O function of the type. Drivers recognize array types by their I/O functions.
    /// </summary>
    /// <param name="suffix"><c>in</c>, <c>out</c>, <c>recv</c> or <c>send</c>.</param>
    public static long GetIoFunctionOid(PgTypeEntry type, string suffix) =>
        ByName[GetIoFunctionName(type, suffix)].First().Oid;

    public static IEnumerable<Cells> Rows() => All.Select(CreateRow);

    private static Cells CreateRow(Routine routine)
    {
        var volatility = routine.Form is { IsVolatile: true } ? "v" : "s";
        var variadicTypeOid = routine.Form is { IsVariadic: true } ? (long)routine.Parameters[^1].Oid : 0L;
        return
        [
            ("oid", routine.Oid),
            ("proname", routine.Name),
            ("pronamespace", PgSchemas.OidOf(PgSchemas.Catalog)),
            ("proowner", PgCatalog.OwnerOid),
            ("prolang", TypeRows.InternalLanguage),
            ("procost", 1d),
            ("prokind", "f"),
            ("proisstrict", routine.Form is not { AcceptsNull: true }),
            ("proretset", routine.Form is { IsTable: true }),
            ("provolatile", volatility),
            ("proparallel", "s"),
            ("provariadic", variadicTypeOid),
            ("pronargs", routine.Parameters.Count),
            ("proargtypes", routine.Parameters.Select(object? (type) => (long)type.Oid).ToList()),
            ("prorettype", (long)routine.Result.Oid),
            ("prosrc", routine.Name),
        ];
    }

    private static Routine[] CreateAllRoutines()
    {
        var ioFunctions = PgOids.All.SelectMany(CreateIoFunctions).DistinctBy(routine => routine.Name);
        var functionsWithoutOperators = PgFunctions.All.Forms
            .Where(entry => entry.Name[0] is '_' or (>= 'A' and <= 'Z'))
            .Select(entry => CreateRoutine(entry.Name, entry.Form));
        var routines = ioFunctions.Concat(functionsWithoutOperators);
        return [.. routines.Select((routine, index) => routine with { Oid = FirstOid + index })];
    }

    private static Routine CreateRoutine(string name, PgForm form)
    {
        var parameters = form.Parameters.Select(GetTypeEntry).ToArray();
        var result = form.ResultOf is null ? GetTypeEntry(form.Result) : GetTypeByName("record");
        return new Routine(Oid: 0, name.ToLowerInvariant(), parameters, result, form);
    }

    private static PgTypeEntry GetTypeEntry(SqlType type) =>
        type is AnyType any ? GetTypeByName(any.Name) : PgOids.Of(type);

    private static PgTypeEntry GetTypeByName(string name) => PgOids.Find(name)!;

    private static IEnumerable<Routine> CreateIoFunctions(PgTypeEntry type)
    {
        var value = type.IsArray ? GetTypeByName("anyarray") : type;
        PgTypeEntry[] extraParameters = type.IsArray ? [GetTypeByName("oid"), GetTypeByName("int4")] : [];
        Routine Create(string suffix, PgTypeEntry[] parameters, PgTypeEntry result) =>
            new(Oid: 0, GetIoFunctionName(type, suffix), parameters, result, Form: null);

        return
        [
            Create("in", [GetTypeByName("cstring"), .. extraParameters], value),
            Create("out", [value], GetTypeByName("cstring")),
            Create("recv", [GetTypeByName("internal"), .. extraParameters], value),
            Create("send", [value], GetTypeByName("bytea")),
        ];
    }

    /// <summary>PostgreSQL's names are irregular: it has <c>int4in</c>, but <c>numeric_in</c>.</summary>
    private static string GetIoFunctionName(PgTypeEntry type, string suffix) => type switch
    {
        { IsArray: true } => $"array_{suffix}",
        { Category: 'B' or 'S' or 'A' or 'X' } => type.Name + suffix,
        { Category: 'N', Name: not "numeric" } => type.Name + suffix,
        { Name: "bytea" or "char" or "xid" } => type.Name + suffix,
        _ => $"{type.Name}_{suffix}",
    };
}

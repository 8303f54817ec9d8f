namespace Milena.Sql.Execution;

/// <summary>
/// The names under which relations exist until their transaction commits, such as <c>MILENA_PENDING_…_1.ORDERS</c>.
/// </summary>
internal static class StagedNames
{
    public const string Prefix = "MILENA_PENDING_";

    public static bool IsStaged(string name) =>
        name.StartsWith(Prefix, StringComparison.Ordinal) && name.Contains('.', StringComparison.Ordinal);

    /// <summary>The name that the relation gets at the commit. Other names are returned unchanged.</summary>
    public static string GetFinalName(string name) =>
        IsStaged(name) ? name[(name.IndexOf('.', StringComparison.Ordinal) + 1)..] : name;
}

namespace Milena.Connectors.Jdbc;

internal static class Reasons
{
    /// <summary>What drivers say, with the cause that some of them keep within.</summary>
    public static string Of(Exception error) =>
        error.InnerException is { } inner && !error.Message.Contains(inner.Message, StringComparison.Ordinal) ? $"{error.Message.TrimEnd()} {Of(inner)}" : error.Message;
}

namespace Milena.Connect.Runtime.Transforms;

/// <summary>Refuses settings without content, for <see cref="Api.ConfigKey.FindProblem"/>.</summary>
internal static class NonEmpty
{
    public static string? FindProblem(object value) => value switch
    {
        string { Length: 0 } => "It cannot be empty",
        IReadOnlyList<string> { Count: 0 } => "Empty list",
        _ => null,
    };
}

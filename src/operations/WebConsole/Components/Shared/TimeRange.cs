namespace Milena.WebConsole.Components.Shared;

/// <summary>A time that charts can cover.</summary>
/// <param name="Name">The value of <c>range</c> in the page's address; null for the default.</param>
public sealed record TimeRange(string? Name, string Text, TimeSpan Length)
{
    /// <param name="ranges">The last is the default.</param>
    public static TimeRange Choose(IEnumerable<TimeRange> ranges, string? name) =>
        ranges.First(range => range.Name == name || range.Name is null);
}

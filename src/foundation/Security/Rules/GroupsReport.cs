namespace Milena.Security.Rules;

/// <summary>
/// What a broker's directory says of one user. A client asks for it as a setting of the broker, to explain a rejection.
/// </summary>
/// <param name="Groups">Null while the broker does not know them.</param>
public sealed record GroupsReport(IReadOnlyList<string>? Groups) : IUserGroups
{
    private const string Prefix = "milena.report.groups.";
    private const string Known = "known";

    public static string NameFor(string user) => Prefix + user;

    /// <returns>Null if the name is that of another setting.</returns>
    public static string? UserOf(string name) =>
        name.StartsWith(Prefix, StringComparison.Ordinal) ? name[Prefix.Length..] : null;

    public static GroupsReport Parse(string text)
    {
        if (text.Split(',') is not [Known, .. var groups])
        {
            return new(Groups: null);
        }

        return new(Groups: [.. groups.Select(Uri.UnescapeDataString)]);
    }

    /// <summary>The same response for each name, since a report is about one user.</summary>
    public IReadOnlyList<string>? Of(string user) => Groups;

    /// <summary>In ASCII.</summary>
    public override string ToString() =>
        Groups is null ? "unknown" : string.Join(',', Groups.Select(Uri.EscapeDataString).Prepend(Known));
}

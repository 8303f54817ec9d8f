namespace Milena.Security.Rules;

/// <summary>
/// A user's groups according to a broker's user directory. Clients read the report as a broker setting, in order to
/// explain why access was denied.
/// </summary>
/// <param name="Groups">Null while the broker does not know them.</param>
public sealed record GroupsReport(IReadOnlyList<string>? Groups) : IUserGroups
{
    private const string Prefix = "milena.report.groups.";
    private const string Known = "known";
    private const string Outdated = "outdated";

    public bool IsOutdated { get; init; }

    /// <summary>The name of the broker setting that reports this user's groups.</summary>
    public static string NameFor(string user) => Prefix + user;

    /// <summary>Extracts the user from a setting name. Returns null if the setting is not a groups report.</summary>
    public static string? UserOf(string name) =>
        name.StartsWith(Prefix, StringComparison.Ordinal) ? name[Prefix.Length..] : null;

    public static GroupsReport Parse(string text)
    {
        if (text.Split(',') is not [(Known or Outdated) and var state, .. var groups])
        {
            return new(Groups: null);
        }

        return new(Groups: [.. groups.Select(Uri.UnescapeDataString)]) { IsOutdated = state == Outdated };
    }

    /// <summary>Returns <see cref="Groups"/>. The argument is ignored, because a report covers one user.</summary>
    public IReadOnlyList<string>? Of(string user) => Groups;

    /// <summary>
    /// Formats the report in ASCII: <c>unknown</c>, or <c>known</c> or <c>outdated</c> followed by the URL-encoded
    /// groups.
    /// </summary>
    public override string ToString()
    {
        var state = IsOutdated ? Outdated : Known;
        return Groups is null ? "unknown" : string.Join(',', Groups.Select(Uri.EscapeDataString).Prepend(state));
    }
}

namespace Milena.Security.Rules;

/// <summary>A user's groups according to a broker's user directory, with which a client explains a decision.</summary>
/// <param name="Groups">Null while the broker does not know them.</param>
public sealed record GroupsReport(IReadOnlyList<string>? Groups) : IUserGroups
{
    public bool IsOutdated { get; init; }

    /// <summary>Returns <see cref="Groups"/>. The argument is ignored, because a report covers one user.</summary>
    public IReadOnlyList<string>? Of(string user) => Groups;
}

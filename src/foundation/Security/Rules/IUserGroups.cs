namespace Milena.Security.Rules;

/// <summary>Looks up a user's groups in a user directory, regardless of how the user authenticated.</summary>
public interface IUserGroups
{
    /// <summary>
    /// Whether the groups have not been confirmed for too long. Their deny rules then apply, but they grant nothing.
    /// Read it before <see cref="Of"/>.
    /// </summary>
    bool IsOutdated { get; }

    /// <remarks>Called for each decision. It must be fast and must not allocate.</remarks>
    /// <returns>
    /// The user's groups, or null while they are unknown. In that case, no directory group grants the user anything,
    /// and the deny rules of all groups apply.
    /// </returns>
    IReadOnlyList<string>? Of(string user);
}

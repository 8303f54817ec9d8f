namespace Milena.Security.Rules;

/// <summary>The groups that a directory has for users, however these log in.</summary>
public interface IUserGroups
{
    /// <remarks>Called for each decision. It must be fast and must not allocate.</remarks>
    /// <returns>
    /// Null while the groups are not known. No group then gives the user a right, and each rule that denies a group
    /// applies.
    /// </returns>
    IReadOnlyList<string>? Of(string user);
}

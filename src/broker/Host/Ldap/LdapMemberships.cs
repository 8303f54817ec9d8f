namespace Milena.Host.Ldap;

/// <summary>The groups of each user, from one search. It compares user names as the directory does.</summary>
internal sealed class LdapMemberships
{
    private readonly Dictionary<string, string[]> _byUser;

    private LdapMemberships(IEnumerable<(string User, string Group)> memberships, StringComparer comparer) =>
        _byUser = memberships
            .GroupBy(membership => LdapNames.RemoveExtraSpaces(membership.User), comparer)
            .ToDictionary(
                user => user.Key, user => user.Select(membership => membership.Group).Distinct().ToArray(), comparer);

    public int UserCount => _byUser.Count;

    /// <summary>Reads users that list their groups.</summary>
    public static LdapMemberships FromUsers(IReadOnlyList<LdapEntry> users, LdapSearch search)
    {
        var memberships =
            from user in users
            from groupName in search.Links.ExtractNames(user.Links)
            from name in user.Names
            select (name, groupName);
        return new LdapMemberships(memberships, search.Name.NameComparer);
    }

    /// <summary>Reads groups that list their members. A member of a nested group is in the outer groups too.</summary>
    public static LdapMemberships FromGroups(IReadOnlyList<LdapEntry> groups, LdapSearch search)
    {
        var groupsByMember = groups
            .SelectMany(entry => entry.Links, (entry, member) => (Member: Normalize(member), Group: entry))
            .ToLookup(link => link.Member, link => link.Group, StringComparer.OrdinalIgnoreCase);
        var memberships =
            from entry in groups
            let groupNames = ListWithOuterGroups(entry, groupsByMember).SelectMany(outer => outer.Names).ToList()
            from user in search.Links.ExtractNames(entry.Links)
            from groupName in groupNames
            select (user, groupName);
        return new LdapMemberships(memberships, search.Links.NameComparer);
    }

    public IReadOnlyList<string> GetGroups(string user) =>
        _byUser.GetValueOrDefault(LdapNames.RemoveExtraSpaces(user)) ?? [];

    /// <remarks>Groups may contain each other.</remarks>
    private static HashSet<LdapEntry> ListWithOuterGroups(LdapEntry group, ILookup<string, LdapEntry> groupsByMember)
    {
        HashSet<LdapEntry> found = [group];
        var pending = new Queue<LdapEntry>(found);
        while (pending.TryDequeue(out var inner))
        {
            foreach (var outer in groupsByMember[Normalize(inner.DistinguishedName)].Where(found.Add))
            {
                pending.Enqueue(outer);
            }
        }

        return found;
    }

    private static string Normalize(string member) => LdapNames.NormalizeDistinguishedName(member) ?? member;
}

namespace Milena.Security;

/// <summary>The user or service that a connection acts as. The text form is Kafka's: <c>User:alice</c>.</summary>
/// <remarks>
/// Principals with different <see cref="Groups"/> are not equal, so that nothing that is kept for one login lends its
/// rights to another. <see cref="ByName"/> tells whether they are the same user.
/// </remarks>
public sealed record Principal(string Type, string Name)
{
    /// <summary>
    /// The principal of a client that has not said which user it is, as on a listener without authentication.
    /// </summary>
    public static Principal Anonymous { get; } = new(UserType, "ANONYMOUS");

    public const string ServiceType = "Service";

    /// <summary>The type of a group of users in access rules. No client logs in as one.</summary>
    public const string GroupType = "Group";

    internal const string UserType = "User";

    /// <summary>Compares principals without their groups.</summary>
    public static IEqualityComparer<Principal> ByName { get; } = new NameComparer();

    /// <summary>
    /// The groups that the user's token names, sorted. Those of a directory are looked up for each decision instead.
    /// </summary>
    public IReadOnlyList<string> Groups { get; private init; } = [];

    /// <summary>A service that runs on a node, such as its REST proxy. No user logs in as one.</summary>
    public static Principal Service(string name) => new(ServiceType, name);

    /// <summary>A user that logged in under this name.</summary>
    public static Principal User(string name) => new(UserType, name);

    /// <summary>Reads the text form. A text without a colon becomes a principal that no client has.</summary>
    public static Principal Parse(string text)
    {
        var colon = text.IndexOf(':');
        return colon > 0 ? new(text[..colon], text[(colon + 1)..]) : new("", text);
    }

    /// <summary>The same user as a member of these groups, and of no others.</summary>
    public Principal In(IEnumerable<string> groups) =>
        this with { Groups = [.. groups.Where(group => group.Length > 0).Distinct().Order(StringComparer.Ordinal)] };

    public bool Equals(Principal? other) =>
        ReferenceEquals(this, other) || (ByName.Equals(this, other) && Groups.SequenceEqual(other!.Groups));

    /// <summary>
    /// Hashes only the name, because nearly all principals have the same type and each request looks up access rules by
    /// this hash.
    /// </summary>
    public override int GetHashCode() => Name.GetHashCode();

    public override string ToString() => $"{Type}:{Name}";

    private sealed class NameComparer : IEqualityComparer<Principal>
    {
        public bool Equals(Principal? x, Principal? y) => x?.Name == y?.Name && x?.Type == y?.Type;

        public int GetHashCode(Principal obj) => obj.GetHashCode();
    }
}

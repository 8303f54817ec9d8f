namespace Milena.Security;

/// <summary>The user or service that a connection acts as. The text form is Kafka's: <c>User:alice</c>.</summary>
/// <remarks>
/// Equality includes <see cref="Groups"/>, so that an object cached for one login is never reused by a login with
/// different permissions. Use <see cref="ByName"/> to test whether two principals are the same user.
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
    /// The groups listed in the user's token, sorted. Groups from a user directory are not included; they are looked up
    /// for each authorization decision.
    /// </summary>
    public IReadOnlyList<string> Groups { get; private init; } = [];

    /// <summary>A service that runs on a node, such as its REST proxy. No user logs in as one.</summary>
    public static Principal Service(string name) => new(ServiceType, name);

    /// <summary>A user that logged in under this name.</summary>
    public static Principal User(string name) => new(UserType, name);

    /// <summary>
    /// Parses <c>Type:Name</c>. Without a colon, the type is empty and the principal matches no client.
    /// </summary>
    public static Principal Parse(string text)
    {
        var colon = text.IndexOf(':');
        return colon > 0 ? new(text[..colon], text[(colon + 1)..]) : new("", text);
    }

    /// <summary>Returns a copy of this principal with <see cref="Groups"/> replaced.</summary>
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

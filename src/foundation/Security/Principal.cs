namespace Milena.Security;

/// <summary>The user or service that a connection acts as. The text form is Kafka's: <c>User:alice</c>.</summary>
public sealed record Principal(string Type, string Name)
{
    /// <summary>The principal of a client that has not said which user it is, as on a listener without authentication.</summary>
    public static Principal Anonymous { get; } = new(UserType, "ANONYMOUS");

    public const string ServiceType = "Service";

    internal const string UserType = "User";

    /// <summary>A service that runs on a node, such as its REST proxy. No user logs in as one.</summary>
    public static Principal Service(string name) => new(ServiceType, name);

    /// <summary>A user that logged in under this name.</summary>
    public static Principal User(string name) => new(UserType, name);

    /// <summary>Reads the text form. A text without a colon becomes a principal that no client has.</summary>
    public static Principal Parse(string text) => text.IndexOf(':') is > 0 and var colon ? new(text[..colon], text[(colon + 1)..]) : new("", text);

    public bool Equals(Principal? other) => ReferenceEquals(this, other) || (other is not null && Name == other.Name && Type == other.Type);

    /// <summary>Hashes only the name, because nearly all principals have the same type and each request looks up access rules by this hash.</summary>
    public override int GetHashCode() => Name.GetHashCode();

    public override string ToString() => $"{Type}:{Name}";
}

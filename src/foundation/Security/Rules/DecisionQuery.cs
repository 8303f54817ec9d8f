namespace Milena.Security.Rules;

/// <summary>
/// Asks a broker's authorizer about another client. The query is the name of a broker setting, whose value is
/// <see cref="Allowed"/> or <see cref="Denied"/>. Kafka and earlier versions have no such setting.
/// </summary>
public sealed record DecisionQuery(Requester Client, Operation Operation, Resource Resource)
{
    public const string Allowed = "allowed";
    public const string Denied = "denied";

    private const string Prefix = "milena.report.decision.";

    /// <summary>The response repeats the name with a suffix, and a name is limited to 32,767 bytes.</summary>
    private const int MaxNameLength = 10_000;

    public string Name => $"{Prefix}{Operation}/{Resource.Type}/{Uri.EscapeDataString(Resource.Name)}/{Client}";

    /// <returns>Null if the setting's name is no valid query.</returns>
    public static DecisionQuery? FromName(string name)
    {
        if (!name.StartsWith(Prefix, StringComparison.Ordinal) || name.Length > MaxNameLength)
        {
            return null;
        }

        if (name[Prefix.Length..].Split('/', 4) is not [var operationName, var typeName, var resource, var client]
            || !TryParseDefined<Operation>(operationName, out var operation)
            || !TryParseDefined<ResourceType>(typeName, out var type))
        {
            return null;
        }

        var (principal, host) = Requester.Parse(client);
        return new DecisionQuery(
            new Requester(principal, host ?? ""), operation, new Resource(type, Uri.UnescapeDataString(resource)));
    }

    /// <returns>The value of the setting.</returns>
    public string DecideBy(IAuthorizer authorizer) =>
        authorizer.IsAllowed(Client.Principal, Client.Host, Operation, Resource) ? Allowed : Denied;

    private static bool TryParseDefined<T>(string text, out T value)
        where T : struct, Enum =>
        Enum.TryParse(text, out value) && Enum.IsDefined(value);
}

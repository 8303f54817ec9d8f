namespace Milena.Security.Quotas;

/// <summary>One part of a quota entity: a name, or the default for all names without their own quota.</summary>
/// <param name="Name">Null for the default.</param>
public readonly record struct QuotaPart(string? Name)
{
    public override string ToString() => Name ?? "<default>";
}

/// <summary>
/// The entity that a quota applies to: a user, a client id, both together, or an address. Unused parts are null.
/// </summary>
public sealed record QuotaEntity(QuotaPart? User, QuotaPart? ClientId, QuotaPart? Ip)
{
    public const string UserType = "user";
    public const string ClientIdType = "client-id";
    public const string IpType = "ip";

    /// <summary>The parts under Kafka's names for them, in a fixed order.</summary>
    public IEnumerable<(string Type, string? Name)> Parts
    {
        get
        {
            if (User is { } user)
            {
                yield return (UserType, user.Name);
            }

            if (ClientId is { } clientId)
            {
                yield return (ClientIdType, clientId.Name);
            }

            if (Ip is { } ip)
            {
                yield return (IpType, ip.Name);
            }
        }
    }

    /// <returns>The entity that consists of these parts, or an error message.</returns>
    public static (QuotaEntity? Entity, string? Wrong) Of(IReadOnlyCollection<(string Type, string? Name)> parts)
    {
        QuotaPart? user = null, clientId = null, ip = null;
        foreach (var (type, name) in parts)
        {
            ref var part = ref ip;
            switch (type)
            {
                case UserType:
                    part = ref user;
                    break;
                case ClientIdType:
                    part = ref clientId;
                    break;
                case IpType:
                    break;
                default:
                    return (null, $"A quota is for a user, a client-id or an ip, and not for '{type}'.");
            }

            if (part is not null)
            {
                return (null, $"The part {type} stands there twice.");
            }

            if (name is "")
            {
                return (null, $"The name of a {type} cannot be empty.");
            }

            part = new QuotaPart(name);
        }

        if (parts.Count == 0)
        {
            return (null, "A quota is for something: a user, a client-id or an ip.");
        }

        if (ip is not null && parts.Count > 1)
        {
            return (null, "A quota for an ip has no other part.");
        }

        return (new QuotaEntity(user, clientId, ip), null);
    }

    public override string ToString() =>
        string.Join(", ", Parts.Select(part => $"{part.Type} {new QuotaPart(part.Name)}"));
}

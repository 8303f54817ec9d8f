namespace Milena.Security.Authentication;

/// <summary>
/// Lets a broker log in for the services on its node, and for users that have logged in there over HTTP, so that their rules hold at every broker that they ask. Nothing else acts as
/// another.
/// </summary>
/// <param name="isBroker">Whether a user that has proved who it is may do what brokers do among each other.</param>
/// <param name="speaksForUsers">
/// Whether such a broker may act as any user. It should be one that could give itself every right, or any user a new password; null where none is. Also asked of
/// a service: only such a broker may act as a service with these rights.
/// </param>
public sealed class ServiceLogins(Func<Principal, ClientOrigin, bool> isBroker, Func<Principal, ClientOrigin, bool>? speaksForUsers = null)
{
    /// <summary>For mechanisms that let in no services.</summary>
    internal static ServiceLogins None { get; } = new((_, _) => false);

    /// <summary>Whether there are users that may act as that name: a service or a user with its type, or the user itself.</summary>
    internal static bool IsPossible(string user, string actAs) => actAs.Length == 0 || actAs == user || Requester.Parse(actAs).Principal.Type is Principal.ServiceType or Principal.UserType;

    /// <summary>Called when the user has proved who it is.</summary>
    /// <param name="actAs">Empty for the user itself, else a principal or a <see cref="Requester"/>.</param>
    internal ExchangeStep Accept(string user, string actAs, ClientOrigin origin, ReadOnlyMemory<byte> last = default)
    {
        if (actAs.Length == 0 || actAs == user)
        {
            return new ExchangeStep.Accepted(Principal.User(user), last);
        }

        var (other, host) = Requester.Parse(actAs);
        return IsPossible(user, actAs) && isBroker(Principal.User(user), origin) && MaySpeakFor(other, host, user, origin)
            ? new ExchangeStep.Accepted(other, last) { Host = host }
            : Refusals.ActsAsAnother(user, actAs);
    }

    /// <remarks>Services ask from where their broker does. From another host, the same service may have more rights.</remarks>
    private bool MaySpeakFor(Principal other, string? host, string user, ClientOrigin origin) =>
        (other.Type == Principal.ServiceType && host is null && speaksForUsers?.Invoke(other, origin) != true) || speaksForUsers?.Invoke(Principal.User(user), origin) == true;
}

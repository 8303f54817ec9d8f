namespace Milena.Security.Authentication;

/// <summary>
/// Lets a broker log in on behalf of its node's services, and of users that logged in to that node over HTTP, so that
/// their access rules apply at every broker. No other client may act as another principal.
/// </summary>
/// <param name="isBroker">Whether an authenticated user has the permissions of a broker.</param>
/// <param name="speaksForUsers">
/// Whether a principal may impersonate any user; null if none may. It should be true only for a principal that could
/// already grant itself every permission or change any password. It is also called for the impersonated service: if the
/// service has this privilege, the broker needs it too.
/// </param>
public sealed class ServiceLogins(
    Func<Principal, ClientOrigin, bool> isBroker, Func<Principal, ClientOrigin, bool>? speaksForUsers = null)
{
    /// <summary>For mechanisms through which services cannot log in.</summary>
    internal static ServiceLogins None { get; } = new((_, _) => false);

    /// <summary>
    /// Whether a login could ever act as that name: it is empty, the user itself, or a principal of type Service or
    /// User.
    /// </summary>
    internal static bool IsValidActAs(string user, string actAs) =>
        actAs.Length == 0
        || actAs == user
        || Requester.Parse(actAs).Principal.Type is Principal.ServiceType or Principal.UserType;

    /// <summary>Called after the user has authenticated.</summary>
    /// <param name="actAs">Empty for the user itself, else a principal or a <see cref="Requester"/>.</param>
    /// <param name="last">The mechanism's final message to the client.</param>
    internal ExchangeStep Accept(string user, string actAs, ClientOrigin origin, ReadOnlyMemory<byte> last = default)
    {
        if (actAs.Length == 0 || actAs == user)
        {
            return new ExchangeStep.Accepted(Principal.User(user), last);
        }

        var (target, host) = Requester.Parse(actAs);
        if (IsValidActAs(user, actAs)
            && isBroker(Principal.User(user), origin)
            && MayImpersonate(target, host, user, origin))
        {
            return new ExchangeStep.Accepted(target, last) { Host = host };
        }

        return AuthenticationErrors.ImpersonationDenied(user, actAs);
    }

    /// <remarks>
    /// Only a broker that may impersonate any user can claim another host address for a service, because host-based
    /// ACLs might give the service more permissions there.
    /// </remarks>
    private bool MayImpersonate(Principal target, string? host, string user, ClientOrigin origin)
    {
        var isLocalService = target.Type == Principal.ServiceType && host is null;
        if (isLocalService && !CanActAsAnyUser(target, origin))
        {
            return true;
        }

        return CanActAsAnyUser(Principal.User(user), origin);
    }

    private bool CanActAsAnyUser(Principal principal, ClientOrigin origin) =>
        speaksForUsers is not null && speaksForUsers(principal, origin);
}

using Milena.Host.Configuration;
using Milena.Security;
using Milena.Wire;

namespace Milena.Host;

/// <summary>How a client of a node's services logs in to other brokers, on behalf of a user or a service.</summary>
/// <param name="Security">Null for plaintext without a login.</param>
/// <param name="LocalOnlyReason">Why the client must stay at its node's broker; null if it need not.</param>
internal sealed record PeerLogin(ClientSecurity? Security, string? LocalOnlyReason)
{
    /// <param name="nodeLogin">The result of <see cref="BrokerSecurity.Of"/>.</param>
    public static PeerLogin Of(
        NodeConfiguration configuration, ClientSecurity? nodeLogin, IAuthorizer authorizer, Requester requester)
    {
        var isService = requester.Principal.Type == Principal.ServiceType;
        // A service needs no host in its login: it connects from this node, whose address other brokers see.
        var login = isService ? requester.Principal.ToString() : requester.ToString();

        var security = nodeLogin?.As(login);
        var hasAuthorizer = authorizer != AllowAllAuthorizer.Instance;
        if (hasAuthorizer && BrokerSecurity.LogsInByCertificate(configuration))
        {
            security = nodeLogin?.AsByCertificate(login);
        }

        // If this node cannot log in on behalf of the user, other brokers would authorize the user's requests as the
        // node's own. The client is then restricted to this broker.
        string? localOnlyReason = null;
        if (hasAuthorizer && !isService && security is not { SpeaksForOthers: true })
        {
            localOnlyReason = "this node cannot act for its users at other brokers, "
                + "since these do not let it authenticate by certificate, SCRAM or PLAIN";
        }

        return new PeerLogin(security, localOnlyReason);
    }
}

using Milena.Host.Modules;
using Milena.Operations.Services;

namespace Milena.Operations.Modules.Monitoring;

/// <summary>Lists where a node serves HTTP, so that commands need only the brokers' addresses.</summary>
internal sealed class NodeEndpoints(NodeContext node)
{
    public IEnumerable<ServiceEndpoint> List()
    {
        foreach (var service in node.All<IServiceEndpoint>().Where(service => service.Port.IsHttp))
        {
            if (service.Address is { } bound && node.Configuration.AddressOf(service.Port) is { } configured)
            {
                // The configured host, because a certificate is for that name and not for the address behind it.
                var host = configured.Address.IsWildcard ? null : configured.Address.Host;
                yield return new ServiceEndpoint(service.Port.Key, bound.Scheme, host, bound.Port);
            }
        }
    }
}

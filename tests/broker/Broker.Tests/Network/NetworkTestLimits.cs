namespace Milena.Broker.Tests.Network;

internal static class NetworkTestLimits
{
    public const int MaxRequestBytes = 1 << 20;
}

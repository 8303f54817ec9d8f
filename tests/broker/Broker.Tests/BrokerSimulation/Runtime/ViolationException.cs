namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>The cluster has broken one of its guarantees.</summary>
internal sealed class ViolationException(string message) : Exception(message);

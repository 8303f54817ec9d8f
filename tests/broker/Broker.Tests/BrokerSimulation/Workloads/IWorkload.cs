namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>Clients that use one feature, and check its guarantees with a <see cref="ViolationException"/>.</summary>
internal interface IWorkload
{
    /// <summary>Runs during the faults, and ends when an operation that began after them has succeeded.</summary>
    Task RunAsync();

    /// <summary>Compares the cluster's data with what the clients were told. The replicas are equal by then.</summary>
    Task CheckAsync();
}

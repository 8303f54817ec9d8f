namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>What happens in the run of one seed.</summary>
internal interface IScenario
{
    int FaultCount { get; }

    /// <exception cref="ViolationException">The cluster breaks a guarantee.</exception>
    Task RunAsync();
}

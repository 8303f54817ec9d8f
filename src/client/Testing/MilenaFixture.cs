namespace Milena.Testing;

/// <summary>
/// A broker that the tests of a class, or of a collection, share. For xunit of version 2 and 3, and any other framework
/// that disposes its fixtures.
/// </summary>
/// <example>
/// <code>
/// public sealed class OrderTests(MilenaFixture milena) : IClassFixture&lt;MilenaFixture&gt;
/// {
///     [Fact]
///     public async Task An_order_is_billed() => await milena.Broker.Client.SendAsync("orders", "alice", "2 apples");
/// }
/// </code>
/// To set options, derive a class:
/// <c>public sealed class Cluster() : MilenaFixture(new TestBrokerOptions { Nodes = 3 });</c>
/// </example>
/// <remarks>
/// xunit 2 and 3 have different interfaces for asynchronous fixture startup. To work with both, the constructor starts
/// the broker on the thread pool and blocks until it runs.
/// </remarks>
public class MilenaFixture : IDisposable, IAsyncDisposable
{
    /// <summary>Starts a broker with the default options, and blocks until it runs.</summary>
    public MilenaFixture()
        : this(new TestBrokerOptions())
    {
    }

    /// <summary>Starts a broker with the options of a derived class, and blocks until it runs.</summary>
    /// <exception cref="ArgumentException">
    /// A setting is unknown or its value does not fit, or a topic cannot be created.
    /// </exception>
    protected MilenaFixture(TestBrokerOptions options) =>
        Broker = Task.Run(() => MilenaTestBroker.StartAsync(options)).GetAwaiter().GetResult();

    /// <summary>The broker, which has started.</summary>
    public MilenaTestBroker Broker { get; }

    /// <summary>Ends the broker, and deletes its data.</summary>
    public async ValueTask DisposeAsync()
    {
        await Broker.DisposeAsync().ConfigureAwait(false);
        GC.SuppressFinalize(this);
    }

    /// <inheritdoc cref="DisposeAsync"/>
    public void Dispose()
    {
        Task.Run(() => Broker.DisposeAsync().AsTask()).GetAwaiter().GetResult();
        GC.SuppressFinalize(this);
    }
}

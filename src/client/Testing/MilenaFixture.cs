namespace Milena.Testing;

/// <summary>
/// A broker that the tests of a class, or of a collection, share. For xunit of version 2 and 3, and any other framework that disposes its fixtures.
/// </summary>
/// <example>
/// <code>
/// public sealed class OrderTests(MilenaFixture milena) : IClassFixture&lt;MilenaFixture&gt;
/// {
///     [Fact]
///     public async Task An_order_is_billed() => await milena.Broker.Client.SendAsync("orders", "alice", "2 apples");
/// }
/// </code>
/// Options are given by a class of the test's own: <c>public sealed class Cluster() : MilenaFixture(new TestBrokerOptions { Nodes = 3 });</c>
/// </example>
/// <remarks>
/// The two versions of xunit have different interfaces for fixtures that start asynchronously, so this one starts in its constructor, which both
/// understand, on threads of its own.
/// </remarks>
public class MilenaFixture : IDisposable, IAsyncDisposable
{
    /// <summary>A broker with the default options.</summary>
    public MilenaFixture()
        : this(new TestBrokerOptions())
    {
    }

    /// <summary>For a derived class, which gives the options.</summary>
    protected MilenaFixture(TestBrokerOptions options) => Broker = Task.Run(() => MilenaTestBroker.StartAsync(options)).GetAwaiter().GetResult();

    /// <summary>The broker, which has started.</summary>
    public MilenaTestBroker Broker { get; }

    /// <summary>Ends the broker.</summary>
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

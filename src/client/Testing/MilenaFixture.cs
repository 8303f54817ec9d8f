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
/// Options are given by a class of the test's own: <c>public sealed class Cluster() : MilenaFixture(new
/// TestBrokerOptions { Nodes = 3 });</c>
/// </example>
/// <remarks>
/// The two versions of xunit have different interfaces for fixtures that start asynchronously, so this one starts in
/// its constructor, which both understand, on threads of its own.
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

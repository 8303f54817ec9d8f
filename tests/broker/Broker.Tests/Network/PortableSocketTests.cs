namespace Milena.Broker.Tests.Network;

/// <summary>The network tests again, on the socket path of Windows and macOS.</summary>
public static class PortableSocketTests
{
    public sealed class ConnectionLimit : ConnectionLimitTests
    {
        protected override bool UsesPortableSockets => true;
    }

    [Collection(nameof(FrameSizeAllocationTests))]
    public sealed class FrameSizeAllocation : FrameSizeAllocationTests
    {
        protected override bool UsesPortableSockets => true;
    }

    public sealed class Framing : FramingTests
    {
        protected override bool UsesPortableSockets => true;
    }

    public sealed class LargeBuffer : LargeBufferTests
    {
        protected override bool UsesPortableSockets => true;
    }

    public sealed class MemoryBudget : MemoryBudgetTests
    {
        protected override bool UsesPortableSockets => true;
    }

    public sealed class RecordsWriter : RecordsWriterTests
    {
        protected override bool UsesPortableSockets => true;
    }

    public sealed class SaslLogin : SaslLoginTests
    {
        protected override bool UsesPortableSockets => true;
    }

    [Trait("Set", "Full")]
    public sealed class Tls : TlsTests
    {
        protected override bool UsesPortableSockets => true;
    }
}

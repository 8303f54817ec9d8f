using System.Globalization;
using Milena.Streams;

namespace Milena.Bench.Streams;

/// <summary>
/// Gives each record the number of the partition that it comes from as its key, so that the records of a partition stay
/// together and can be told apart in a copy.
/// </summary>
internal sealed class Origins : Processor<byte[], byte[], string, byte[]>
{
    public override void Process(Record<byte[], byte[]> record) =>
        Context.Forward(record.WithKey(Context.Partition!.Value.Partition.ToString(CultureInfo.InvariantCulture)));
}

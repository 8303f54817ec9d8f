using System.Buffers;

namespace Milena.RestProxy.V3.Producing;

/// <summary>Writes the results of a batch: first the successes, then the failures.</summary>
internal static class BatchResponse
{
    public static async Task<ReadOnlyMemory<byte>> WriteAsync(
        IReadOnlyList<(string Id, SentRecord Record)> sent, ResponseText text)
    {
        var successes = new ArrayBufferWriter<byte>();
        var failures = new ArrayBufferWriter<byte>();
        successes.Write("""{"successes":["""u8);
        failures.Write("""],"failures":["""u8);
        var hasSucceeded = false;
        var hasFailed = false;
        foreach (var (id, record) in sent)
        {
            var error = record.Error;
            try
            {
                if (error is null)
                {
                    var position = await record.Sending;
                    if (hasSucceeded)
                    {
                        successes.Write(","u8);
                    }

                    text.WriteInBatch(id, record, position, successes);
                    hasSucceeded = true;
                    continue;
                }
            }
            catch (ClientException e)
            {
                error = V3Errors.FromClusterError(e);
            }

            if (hasFailed)
            {
                failures.Write(","u8);
            }

            ResponseText.WriteError(id, error, failures);
            hasFailed = true;
        }

        failures.Write("]}"u8);
        successes.Write(failures.WrittenSpan);
        return successes.WrittenMemory;
    }
}

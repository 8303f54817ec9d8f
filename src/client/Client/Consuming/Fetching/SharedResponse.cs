using Milena.Protocol;
using Milena.Wire;

namespace Milena.Client;

/// <summary>The memory of one response, which goes back to the pool when the last partition in it is read.</summary>
internal sealed class SharedResponse(Answer<FetchResponse> response, FetchMemory? memory)
{
    private int _referenceCount = 1;

    public FetchResponse Message => response.Message;

    public long RecordBytes =>
        Message.Responses.Sum(topic => topic.Partitions.Sum(partition => (long)partition.Records.Length));

    public void AddReference() => Interlocked.Increment(ref _referenceCount);

    public void Release()
    {
        if (Interlocked.Decrement(ref _referenceCount) == 0)
        {
            memory?.Release(RecordBytes);
            response.Dispose();
        }
    }
}

using Milena.Platform;

namespace Milena.Foundation.Tests.Platform;

public sealed class BytePoolTests
{
    [Fact]
    public void A_large_buffer_is_at_most_twice_as_large_as_asked_for_and_has_one_user_at_a_time()
    {
        const int Size = (33 << 20) + 1;
        var first = BytePool.Rent(Size);
        Assert.InRange(first.Length, Size, (2 * Size) + 1);
        BytePool.Return(first);

        Assert.NotSame(BytePool.Rent(Size), BytePool.Rent(Size));
    }
}

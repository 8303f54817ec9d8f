using System.Buffers.Binary;
using System.Collections.Immutable;
using Milena.Remoting;
using Milena.Support;

namespace Milena.Client.Tests.Gateways;

/// <summary>Splitting frames into pieces (size-limited Akka messages), backpressure, and reassembly.</summary>
public sealed class FlowControlTests
{
    /// <summary>Immutable and volatile, because a blocked sender resumes on another thread.</summary>
    private volatile ImmutableList<Piece> _sent = [];
    private readonly TestSignal _sending = new();

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task Frames_of_any_size_are_reassembled_unchanged(int seed)
    {
        var random = new Random(seed);
        var outgoing = new OutgoingPieces(Send, int.MaxValue);
        var frames = Enumerable.Range(0, 50)
            .Select(_ => CreateFrame(random, random.Next(4) == 0 ? random.Next(4, 3_000_000) : random.Next(4, 2000)))
            .ToList();
        foreach (var frame in frames)
        {
            await outgoing.WriteAsync(frame);
            if (random.Next(2) == 0)
            {
                await outgoing.FlushAsync();
            }
        }

        await outgoing.FlushAsync();
        Assert.All(_sent, piece => Assert.InRange(piece.Body.Length, 1, Piece.MaxBytes));
        var arrived = new List<byte[]>();
        var credit = new IncomingCredit(int.MaxValue);
        var assembler = new FrameAssembler((bytes, length) => arrived.Add(bytes[..length]));
        foreach (var piece in _sent)
        {
            Assert.Null(credit.WhyRefused(piece));
            assembler.Add(piece.Body.Span);
        }

        Assert.Equal(frames, arrived, (frame, body) => frame.AsSpan(sizeof(int)).SequenceEqual(body));
    }

    [Fact]
    public async Task A_sender_waits_until_the_receiver_frees_space_in_the_window()
    {
        const int window = 3 * Piece.MaxBytes;
        var outgoing = new OutgoingPieces(Send, window);
        var writing = outgoing.WriteAsync(new byte[10 * Piece.MaxBytes]).AsTask();
        for (var taken = 0L; !writing.IsCompleted; taken += _sent[^1].Body.Length)
        {
            Assert.InRange(_sent.Sum(piece => (long)piece.Body.Length) - taken, 1, window);
            var before = _sent.Count;
            outgoing.Taken(taken + _sent[^1].Body.Length);
            await Wait.WhenAsync(
                () => Task.WhenAny(_sending.Next(), writing), () => _sent.Count > before || writing.IsCompleted);
        }

        await writing;
    }

    [Fact]
    public async Task One_piece_can_be_sent_even_with_a_zero_window()
    {
        var outgoing = new OutgoingPieces(Send, window: 0);
        await outgoing.WriteAsync(new byte[10]);
        await outgoing.FlushAsync();
        Assert.Equal(10, Assert.Single(_sent).Body.Length);
    }

    [Fact]
    public async Task A_blocked_sender_fails_when_the_session_ends()
    {
        var outgoing = new OutgoingPieces(Send, window: 0);
        var writing = outgoing.WriteAsync(new byte[3 * Piece.MaxBytes]).AsTask();
        Assert.False(writing.IsCompleted);
        outgoing.End(new IOException("gone"));
        Assert.Equal("gone", (await Assert.ThrowsAsync<IOException>(() => writing)).Message);
    }

    [Fact]
    public void An_out_of_order_piece_is_rejected()
    {
        var credit = new IncomingCredit(1000);
        Assert.Null(credit.WhyRefused(Piece.Of(0, new byte[Piece.HeaderBytes + 10])));
        Assert.Contains(
            "a piece is missing",
            credit.WhyRefused(Piece.Of(20, new byte[Piece.HeaderBytes + 10])),
            StringComparison.Ordinal);
    }

    [Fact]
    public void A_piece_that_exceeds_the_window_is_rejected()
    {
        var credit = new IncomingCredit(1000);
        Assert.Null(credit.WhyRefused(Piece.Of(0, new byte[Piece.MaxBytes])));
        Assert.Contains(
            "without waiting",
            credit.WhyRefused(Piece.Of(Piece.MaxBytes - Piece.HeaderBytes, new byte[Piece.MaxBytes])),
            StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(-1)]
    [InlineData(int.MaxValue)]
    public void An_invalid_frame_length_throws(int length)
    {
        var bytes = new byte[sizeof(int)];
        BinaryPrimitives.WriteInt32BigEndian(bytes, length);
        Assert.Throws<InvalidDataException>(() => new FrameAssembler((_, _) => { }).Add(bytes));
    }

    private void Send(Piece piece)
    {
        _sent = _sent.Add(piece);
        _sending.Notify();
    }

    private static byte[] CreateFrame(Random random, int length)
    {
        var frame = new byte[sizeof(int) + length];
        random.NextBytes(frame);
        BinaryPrimitives.WriteInt32BigEndian(frame, length);
        return frame;
    }
}

namespace Milena.Streams;

/// <content>Windows.</content>
public sealed partial class KGroupedStream<TKey, TValue>
{
    /// <summary>Groups the records of each key into time windows.</summary>
    /// <param name="emit">When results are emitted.</param>
    /// <exception cref="ArgumentException">
    /// Results are to be emitted on window close, but unlimited windows never close.
    /// </exception>
    public TimeWindowedKStream<TKey, TValue> WindowedBy(
        Windows windows, EmitStrategy emit = EmitStrategy.OnWindowUpdate)
    {
        if (windows is UnlimitedWindows && emit == EmitStrategy.OnWindowClose)
        {
            throw new ArgumentException(
                "Unlimited windows never close, so that nothing would be emitted.", nameof(emit));
        }

        return new TimeWindowedKStream<TKey, TValue>(_builder, this, windows, emit);
    }

    /// <summary>Divides the records of each key into sessions.</summary>
    /// <param name="emit">When results are emitted.</param>
    public SessionWindowedKStream<TKey, TValue> WindowedBy(
        SessionWindows windows, EmitStrategy emit = EmitStrategy.OnWindowUpdate) =>
        new(_builder, this, windows, emit);
}

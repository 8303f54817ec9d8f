namespace Milena.Data.Integration.Tests.RoundTrips.Ways;

/// <summary>A value to write. The key identifies the writing API and the sample.</summary>
internal sealed record Sent(string Key, object? Row);

/// <summary>A record in a cell's topic.</summary>
internal sealed record Stored(string Key, byte[] Bytes);

/// <summary>An error that an API reports to its user instead of writing or returning a value.</summary>
/// <param name="Message">Null for a record that SQL leaves out.</param>
internal sealed record Rejection(string? Message);

/// <summary>An API, tool or library that writes values to a topic or reads them from it.</summary>
internal abstract class Way(TestNode node)
{
    public virtual string Name => GetType().Name;

    /// <summary>Whether this API must read JSON as leniently as Kafka's converter does.</summary>
    public virtual bool ReadsLooseJson => true;

    protected TestNode Node => node;

    public virtual bool Writes(Cell cell) => false;

    public virtual bool Reads(Cell cell) => false;

    /// <summary>Whether a value exceeds the documented limits of this API, which may then reject it.</summary>
    public virtual bool Lacks(Cell cell, Shape leaf, object value) => false;

    /// <summary>
    /// Whether to skip a value for this API, because third-party behaviour determines the result.
    /// </summary>
    public virtual bool Passes(Cell cell, Way writer, Shape leaf, object value) => false;

    /// <summary>Converts a scalar to the form in which this API is expected to return it.</summary>
    /// <exception cref="OverflowException">That form cannot represent the value.</exception>
    public virtual object Shown(Cell cell, Shape leaf, object value) => Spelling.InJson(leaf, value);

    /// <summary>Converts a scalar to the form in which this API accepts it.</summary>
    /// <exception cref="OverflowException">That form cannot represent the value.</exception>
    public virtual object Taken(Cell cell, Shape leaf, object value) => Shown(cell, leaf, value);

    /// <returns>
    /// For each row a <see cref="Rejection"/>; its bytes, if they have yet to be sent; or null, if it is in the topic.
    /// </returns>
    public virtual Task<object?[]> WriteAsync(Cell cell, IReadOnlyList<Sent> rows) =>
        Task.WhenAll(rows.Select(row => CaptureResultAsync(() => WriteAsync(cell, row))));

    /// <param name="records">All records of the topic.</param>
    /// <returns>For each record a tree or a <see cref="Rejection"/>.</returns>
    public virtual async Task<object?[]> ReadAsync(Cell cell, IReadOnlyList<Stored> records) =>
        await Task.WhenAll(records.Select(record => CaptureResultAsync(() => ReadAsync(cell, record.Bytes))));

    protected virtual Task<object?> WriteAsync(Cell cell, Sent row) => throw new NotSupportedException();

    protected virtual Task<object?> ReadAsync(Cell cell, byte[] bytes) => throw new NotSupportedException();

    /// <summary>Whether the exception is this API's normal way of rejecting data.</summary>
    protected virtual bool IsRejection(Exception e) => false;

    /// <summary>
    /// Runs a step and returns its result, a <see cref="Rejection"/>, or the unexpected exception that it threw. The
    /// test can then report the exception together with the value, and continue.
    /// </summary>
    protected async Task<object?> CaptureResultAsync(Func<Task<object?>> step)
    {
        try
        {
            return await step();
        }
        catch (Exception e)
        {
            return IsRejection(e) ? new Rejection(e.Message) : e;
        }
    }
}

/// <summary>The result for a record that an API skipped, because reading it would add no coverage.</summary>
internal sealed record Unjudged;

using Confluent.Kafka;

namespace Milena.Bench;

/// <summary>The measurements of one <see cref="LoadProducer.Send"/> call.</summary>
internal sealed record Sent(long Records, TimeSpan Elapsed, Percentiles? Acknowledged, Percentiles? SendLag);

/// <summary>One producer that fills a topic, at a rate or as fast as acknowledgements come back.</summary>
internal sealed class LoadProducer : IDisposable
{
    // Matches the Java client's buffer.memory. Limiting the buffered data also limits the latency at full speed.
    private const int MaxInFlightBytes = 32 << 20;
    private const int MaxInFlightRecords = 100_000;
    private const int RecordOverheadBytes = 1024;
    private const int DefaultMaxMessageBytes = 1_000_000;
    private const double DefaultLingerMs = 5;

    private static readonly TimeProvider Clock = TimeProvider.System;

    private readonly string _topic;
    private readonly byte[][] _values;
    private readonly byte[][]? _keys;
    private readonly Random _random = new(1);
    private readonly TimeSpan _timeout;
    private readonly double? _rate;
    private readonly InFlight _inFlight;
    private readonly IProducer<byte[]?, Outgoing> _producer;
    private readonly Action<DeliveryReport<byte[]?, Outgoing>> _delivered;
    private LatencyHistogram _ackLatencies = new(Clock);
    private long _lastAcknowledged;
    private long _failures;
    private string _firstFailure = "";

    /// <param name="keys">Each record gets a random key from this array. Null sends records without keys.</param>
    public LoadProducer(BenchOptions options, Workload workload, string topic, double? rate, byte[][]? keys = null)
    {
        _keys = keys;
        _topic = topic;
        _rate = rate;
        _values = Payloads.Make(workload.RecordBytes);
        _timeout = options.Timeout;
        _delivered = OnDeliveryReport;
        _inFlight = new InFlight(FindMaxInFlight(workload));
        var settings = CreateSettings(options, workload, rate);
        _producer = ClientSettings.Build(() => new ProducerBuilder<byte[]?, Outgoing>(settings)
            .SetValueSerializer(new OutgoingSerializer())
            .SetLogHandler((_, _) => { })
            .Build());
    }

    /// <summary>Sends until the limit and waits for every acknowledgement.</summary>
    /// <param name="stamped">Whether to write the scheduled send time into each record.</param>
    /// <exception cref="BenchException">Records were refused, or not acknowledged in time.</exception>
    public Sent Send(Limit limit, bool stamped, CancellationToken stop)
    {
        _ackLatencies = new LatencyHistogram(Clock);
        var lag = new LatencyHistogram(Clock);
        var start = Clock.GetTimestamp();
        var pacer = new Pacer(Clock, _rate, PreciseSleep.For);
        var end = start + (long)(limit.Duration.TotalSeconds * Clock.TimestampFrequency);
        // At a fixed rate, convert the duration to a record count, so that records behind schedule are still sent.
        var max = limit.Records ?? (_rate is { } rate ? (long)Math.Ceiling(rate * limit.Duration.TotalSeconds) : null);
        long records = 0;
        while ((max is { } count ? records < count : Clock.GetTimestamp() < end) && limit.IsOver?.Invoke() is not true)
        {
            stop.ThrowIfCancellationRequested();
            if (!_inFlight.TryEnter(2 * _timeout))
            {
                throw CreateAckTimeoutError();
            }

            var due = pacer.Next();
            if (_rate is not null)
            {
                lag.Record(due, Clock.GetTimestamp());
            }

            Produce(_values[records++ % _values.Length], due, stamped);
            if (Volatile.Read(ref _failures) > 0)
            {
                break;
            }
        }
        // The client fails a record after one timeout, so every delivery report arrives within two timeouts.
        if (!_inFlight.WaitUntilEmpty(2 * _timeout))
        {
            throw CreateAckTimeoutError();
        }

        if (_failures > 0)
        {
            throw new BenchException(
                $"{_failures} of {records} records were not taken: {_firstFailure}", BenchException.Failed);
        }

        return new Sent(
            records, Clock.GetElapsedTime(start, _lastAcknowledged), _ackLatencies.Summary(), lag.Summary());
    }

    public void Dispose()
    {
        _producer.Dispose();
        _inFlight.Dispose();
    }

    /// <returns>How many records may wait for their acknowledgement.</returns>
    public static int FindMaxInFlight(Workload workload) =>
        Math.Clamp(MaxInFlightBytes / workload.RecordBytes, 2, MaxInFlightRecords);

    public static ProducerConfig CreateSettings(BenchOptions options, Workload workload, double? rate) =>
        ClientSettings.ApplyCommonSettings(
            new ProducerConfig
            {
                Acks = options.Acks,
                CompressionType = workload.Codec,
                LingerMs = options.LingerMs ?? (rate is null ? DefaultLingerMs : 0),
                BatchSize = options.BatchBytes,
                MessageMaxBytes = Math.Max(DefaultMaxMessageBytes, workload.RecordBytes + RecordOverheadBytes),
                MessageTimeoutMs = (int)options.Timeout.TotalMilliseconds,
                // _inFlight enforces the limit. The client's limit is set higher, because it fails instead of blocking.
                QueueBufferingMaxMessages = 2 * MaxInFlightRecords,
                QueueBufferingMaxKbytes = 1 << 20,
                DeliveryReportFields = "value",
            },
            options);

    private void Produce(byte[] value, long due, bool stamped)
    {
        // The client copies the value before it returns.
        if (stamped)
        {
            Payloads.Stamp(value, due);
        }

        try
        {
            _producer.Produce(
                _topic,
                new Message<byte[]?, Outgoing>
                {
                    Key = _keys?[_random.Next(_keys.Length)],
                    Value = new Outgoing(value, due),
                },
                _delivered);
        }
        catch (ProduceException<byte[]?, Outgoing> error)
        {
            var reason = Broker.OneLine(error.Error.Reason);
            throw new BenchException(
                $"The client refused a record of {value.Length} bytes: {reason}", BenchException.Failed);
        }
    }

    // Runs on the client's single delivery report thread. _inFlight.Leave() must come last, because it signals to the
    // sender that the other fields are up to date.
    private void OnDeliveryReport(DeliveryReport<byte[]?, Outgoing> report)
    {
        if (report.Error.IsError)
        {
            if (Interlocked.Increment(ref _failures) == 1)
            {
                _firstFailure = Broker.OneLine(report.Error.Reason);
            }
        }
        else
        {
            _lastAcknowledged = Clock.GetTimestamp();
            _ackLatencies.Record(report.Message.Value.Due, _lastAcknowledged);
        }
        _inFlight.Leave();
    }

    private BenchException CreateAckTimeoutError() =>
        new($"Records were not acknowledged within {2 * _timeout.TotalSeconds:0.#} s.", BenchException.Failed);

    private sealed record Outgoing(byte[] Value, long Due);

    private sealed class OutgoingSerializer : ISerializer<Outgoing>
    {
        public byte[] Serialize(Outgoing data, SerializationContext context) => data.Value;
    }
}

using System.Buffers;
using System.Globalization;
using System.Runtime.Serialization;
using System.Text;
using System.Text.Json.Serialization;
using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Milena.Client;
using Milena.Model;
using Milena.Testing;

namespace Milena.Akka.Persistence.Tests;

/// <summary>The record format that external consumers see, and the handling of externally written records.</summary>
[Collection(SharedBroker.Name)]
public sealed class FormatTests(MilenaFixture milena)
{
    private interface IDoorEvent;

    private interface IBound;

    private MilenaClient Client => milena.Broker.Client;

    [Fact]
    public async Task Events_are_stored_as_plain_json_with_their_metadata_in_headers()
    {
        await using var app = await Application.StartAsync(Client, configure: options => options.AddJson<IDoorEvent>());
        var writer =
            await app.WriteAsync("door", new Opened("Ann"), new Tagged(new Closed(), Enumerable.Repeat("late", 1)));
        var saved = await writer.SaveSnapshotAsync(new Booked(7));
        await writer.DeleteEventsAsync(1);

        Assert.Equal(
            [
                """{"by":"Ann"} akka.sequence.nr=1 akka.type=Opened akka.writer akka.first=true""",
                "{} akka.sequence.nr=2 akka.type=Closed akka.writer akka.tag=late milena.append.id",
            ],
            await ReadAsync(app.Topic, "door"));
        Assert.Equal(
            ["1 akka.discarded.to=0 milena.append.id"], await ReadAsync($"{app.Topic}-state", "deleted/door"));
        var list = Assert.Single(await ReadAsync($"{app.Topic}-state", "snapshots/door"));
        // Extract the random value of "id" from the JSON below.
        var id = list.Split('"')[7];
        var log = (await Client.Admin.DescribeTopicAsync(app.Topic)).Id;
        Assert.Equal(
            $$"""[{"sequenceNr":2,"ticks":{{saved.Timestamp.Ticks}},"id":"{{id}}","parts":1,"eventLog":"{{log}}"}]"""
                + " milena.append.id",
            list);
        Assert.Equal(
            ["""{"amount":7} akka.type=Booked milena.append.id"""],
            await ReadAsync($"{app.Topic}-state", $"part/{Guid.Parse(id):N}/0"));
    }

    [Fact]
    public async Task Plain_json_round_trips_without_loss_or_is_rejected()
    {
        await using var app = await Application.StartAsync(
            Client, configure: options => options.AddJson<Settable>().AddJson<Unsettable>().AddJson<Paid>());
        object[] stored = [Settable.Of(11), new Paid(new Payment(1)), new Paid(new CardPayment(1, "visa"))];
        var writer = await app.WriteAsync("a", stored);

        Assert.IsType<Rejected>(await writer.PersistAtomicallyAsync(new Unsettable { Amounts = { 11 } }));
        Assert.IsType<Rejected>(await writer.PersistAtomicallyAsync(new Paid(new UnlistedPayment(1, "lost"))));
        Assert.IsType<Rejected>(await writer.PersistAtomicallyAsync(new Paid(new Payment(1), new LongNote("lost"))));

        Assert.Equal(stored, (await app.RecoverAsync("a")).Replayed);
    }

    [Fact]
    public async Task Events_round_trip_through_serdes_with_headers_and_through_Akka_serializers()
    {
        var binding = $"akka.actor.serialization-bindings {{ \"{typeof(IBound).AssemblyQualifiedName}\" = json }}";
        await using var app = await Application.StartAsync(
            Client, configure: options => options.Add(new UnitInHeader(), "length"), hocon: binding);
        object[] events =
            [new Length(3, "m"), new Noted(new LongNote("a")), "text", 5, new Greeted(app.System.ActorOf(Props.Empty))];

        await app.WriteAsync("a", events);

        Assert.Equal(events, (await app.RecoverAsync("a")).Replayed);
        Assert.StartsWith(
            "3 akka.sequence.nr=1 akka.type=length unit=m ",
            (await ReadAsync(app.Topic, "a"))[0],
            StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("plain")]
    [InlineData("in a list")]
    [InlineData("in another serializer")]
    public async Task Akkas_default_serializer_creates_only_known_types_unless_all_writers_are_trusted(string form)
    {
        var opened = new Opened("Ann");
        object payload = form switch
        {
            "plain" => opened,
            "in a list" => new List<object> { opened },
            _ => new AtLeastOnceDeliverySnapshot(1, [new(1, ActorPath.Parse("akka://test/user/a"), opened)]),
        };
        await using var trusting =
            await Application.StartAsync(Client, configure: options => options.AkkaSerialization = true);
        await trusting.WriteAsync("a", [payload]);
        await using var unset = await Application.StartAsync(Client, trusting.Topic);
        await using var adding =
            await Application.StartAsync(Client, trusting.Topic, options => options.AddJson<Opened>());

        var error = await Assert.ThrowsAsync<SerializationException>(() => unset.RecoverAsync("a"));

        Assert.Contains("Opened was neither added", error.ToString(), StringComparison.Ordinal);
        Assert.IsType<Rejected>(await (await unset.RecoverAsync("b")).PersistAtomicallyAsync([payload]));
        Assert.IsType(payload.GetType(), Assert.Single((await adding.RecoverAsync("a")).Replayed));
    }

    [Fact]
    public async Task A_serde_that_cannot_prepare_fails_the_write()
    {
        var outage = new IOException("The registry is down.");
        await using var app =
            await Application.StartAsync(Client, configure: options => options.Add(new UnitInHeader(outage), "length"));

        Assert.Equal(
            new Failed(outage), await (await app.RecoverAsync("a")).PersistAtomicallyAsync(new Length(3, "m")));
    }

    [Theory]
    [InlineData(
        "akka.type", "System.Text.StringBuilder", "No type was added to the options as 'System.Text.StringBuilder'")]
    [InlineData("akka.serializer.id", "1", "Akka's serialization, which is off")]
    [InlineData("other", "", "neither the header akka.type nor akka.serializer.id")]
    public async Task With_Akka_serialization_disabled_only_registered_types_are_written_and_read(
        string header, string value, string problem)
    {
        await using var app =
            await Application.StartAsync(Client, configure: options => options.AkkaSerialization = false);
        Assert.IsType<Rejected>(await (await app.RecoverAsync("a")).PersistAtomicallyAsync(new Closed()));
        KeyRecord<string>[] foreign =
            [new("{}", [new("akka.sequence.nr", "1"u8.ToArray()), new(header, Encoding.UTF8.GetBytes(value))])];
        await Client.Keys.AppendRecordsAsync(app.Topic, "a", KeyVersion.None, foreign);

        var error = await Assert.ThrowsAsync<SerializationException>(() => app.RecoverAsync("a"));

        Assert.Contains($"offset 0 of {app.Topic}", error.Message, StringComparison.Ordinal);
        Assert.Contains(problem, error.Message, StringComparison.Ordinal);
        await Assert.ThrowsAsync<SerializationException>(() => app.ToListAsync(app.Queries.CurrentAllEvents()));
    }

    [Fact]
    public async Task A_plain_producer_is_rejected_and_a_non_event_record_fails_only_its_actor()
    {
        await using var app = await Application.StartAsync(Client);
        await app.WriteAsync("a", new Booked(1));
        await Assert.ThrowsAnyAsync<ClientException>(async () => await Client.SendAsync(app.Topic, "a", "text"));
        await Client.Keys.AppendAsync(app.Topic, "b", KeyVersion.Any, "text");

        var error = await Assert.ThrowsAsync<InvalidDataException>(() => app.RecoverAsync("b"));

        Assert.Contains("lacks the header akka.sequence.nr", error.Message, StringComparison.Ordinal);
        Assert.Single((await app.RecoverAsync("a")).Replayed);
    }

    /// <summary>Formats each record as its value and headers. Headers with random values show only the name.</summary>
    private async Task<List<string>> ReadAsync(string topic, string key) =>
    [
        .. (await Client.Keys.ReadPageAsync<string, string>(topic, key)).Records.Select(
            record => string.Join(' ', record.Headers
                .Select(header => header.Key is "akka.writer" or KeyIndexes.AppendIdHeader
                    ? header.Key
                    : $"{header.Key}={Encoding.UTF8.GetString(header.Value!)}")
                .Prepend(record.Value))),
    ];

    private sealed record Opened(string By) : IDoorEvent;

    private sealed record Closed : IDoorEvent;

    [JsonDerivedType(typeof(CardPayment), "card")]
    private record Payment(int Amount);

    private sealed record CardPayment(int Amount, string Card) : Payment(Amount);

    private sealed record UnlistedPayment(int Amount, string Reference) : Payment(Amount);

    private record Note;

    private sealed record LongNote(string Text) : Note;

    private sealed record Paid(Payment Payment, Note? Note = null);

    private sealed record Settable
    {
        public long Amount { get; private set; }

        public long Doubled => 2 * Amount;

        public static Settable Of(long amount) => new() { Amount = amount };
    }

    private sealed class Unsettable
    {
        public List<long> Amounts { get; } = [];
    }

    private sealed record Greeted(IActorRef Guest) : IBound;

    private sealed record Noted(LongNote Note) : IBound;

    private sealed record Length(int Value, string Unit);

    private sealed class UnitInHeader(Exception? outage = null) : IRecordSerde<Length>
    {
        public ValueTask PrepareToWriteAsync(Length value, RecordPart part, CancellationToken cancellation = default) =>
            outage is null ? default : ValueTask.FromException(outage);

        public ValueTask PrepareToReadAsync(
            ReadOnlySpan<byte> bytes, RecordPart part, CancellationToken cancellation = default) => default;

        public void Write(Length value, IBufferWriter<byte> destination, ref RecordPart part)
        {
            Encoding.UTF8.GetBytes(value.Value.ToString(CultureInfo.InvariantCulture), destination);
            part.SetHeader("unit", Encoding.UTF8.GetBytes(value.Unit));
        }

        public Length Read(ReadOnlySpan<byte> bytes, RecordPart part) =>
            new(int.Parse(bytes, CultureInfo.InvariantCulture), Encoding.UTF8.GetString(part.FindHeader("unit")!));
    }
}

using Milena.Bench.Streams;

const string help = """
    bench-streams: how much a stream application processes for each second of processor time, beside Kafka Streams

    usage: bench-streams compare HOST:PORT RECORDS [KAFKA_LIBS [TOPOLOGY...]]   fills topics, and runs each topology in a process of its own:
           filter, count, sum, join, and restore, which fetches the last value of each key
           with --exactly-once also as transactions, with --value-bytes=N of another size than 96 bytes
           bench-streams sql HOST:PORT RECORDS   what SQL's queries cost beside the same topologies written in C#
           bench-streams run HOST:PORT APPLICATION TOPOLOGY RECORDS [FOLDER]    runs one of them until it has processed that many; 0: until it is ended; keeps state there that needs more than 1 MB
           with --exactly-once in transactions
    """;

const string once = "--exactly-once";
const string size = "--value-bytes=";
var isOnce = args.Contains(once);
var valueBytes = int.Parse(args.FirstOrDefault(argument => argument.StartsWith(size, StringComparison.Ordinal))?[size.Length..] ?? "96", null);
switch (args.Where(argument => argument != once && !argument.StartsWith(size, StringComparison.Ordinal)).ToArray())
{
    case ["compare", var address, var records]:
        return await Comparison.RunAsync(address, int.Parse(records, null), null, [], isOnce, valueBytes);
    case ["compare", var address, var records, var libraries, .. var topologies]:
        return await Comparison.RunAsync(address, int.Parse(records, null), libraries, topologies, isOnce, valueBytes);
    case ["sql", var address, var records]:
        return await SqlComparison.RunAsync(address, int.Parse(records, null));
    case ["run", var address, var application, var topology, var records]:
        return await Load.RunAsync(address, application, topology, int.Parse(records, null), null, isOnce);
    case ["run", var address, var application, var topology, var records, var folder]:
        return await Load.RunAsync(address, application, topology, int.Parse(records, null), folder, isOnce);
    default:
        Console.Error.WriteLine(help);
        return 2;
}

using Milena.Bench.Streams;

var help = $"""
    bench-streams: Milena.Streams beside Kafka Streams

    usage: bench-streams compare --milena=PROGRAM --kafka-libs=FOLDER [OPTION...]
             starts a broker of each, and measures both libraries on both; ends with 1 if their results differ
             --rows=NAME,...             some of {string.Join(", ", Row.All.Select(row => row.Name))}
             --brokers=milena|kafka      one broker alone
             --libraries=milena|kafka    one library alone
             --turns=N                   the median of N measurements (default: 1)
             --warm-up=SECONDS           the least for each library and row; it goes on until the speed has settled (default: 7)
             --scale=FACTOR              of the numbers of records and keys (default: 1)
             --json=FILE                 appends a line for each measurement
             --exactly-once              both libraries use transactions
             --kafka-in-memory           Kafka Streams keeps state in memory where Milena.Streams does (default: always in RocksDB)
           bench-streams sql PROGRAM RECORDS
             starts a broker with Milena's PROGRAM, and measures SQL's queries beside the same topologies in C#; ends with 1 if their results differ
           bench-streams run HOST:PORT APPLICATION TOPOLOGY [FOLDER] [--exactly-once]
             runs an application for tests until it is ended; FOLDER takes state that needs more than 1 MB
    """;

const string exactlyOnceFlag = "--exactly-once";
var hasExactlyOnceFlag = args.Contains(exactlyOnceFlag);
switch (args.Where(argument => argument != exactlyOnceFlag).ToArray())
{
    case ["compare", ..]:
        var options = args[1..].Select(option => option.TrimStart('-').Split('=', 2)).ToList();
        if (!options.TrueForAll(option => Comparison.Options.Contains(option[0])))
        {
            return PrintUsage();
        }

        return await new Comparison(options.ToDictionary(option => option[0], option => option[^1])).RunAsync();
    case ["passes", var topology, var stateMegabytes, var isExactlyOnce]:
        return await Passes.RunAsync(topology, int.Parse(stateMegabytes, null), bool.Parse(isExactlyOnce));
    case ["sql", var milena, var records]:
        return await SqlComparison.RunAsync(milena, int.Parse(records, null));
    case ["run", var address, var application, var topology]:
        return await Load.RunAsync(address, application, topology, null, hasExactlyOnceFlag);
    case ["run", var address, var application, var topology, var folder]:
        return await Load.RunAsync(address, application, topology, folder, hasExactlyOnceFlag);
    default:
        return PrintUsage();
}

int PrintUsage()
{
    Console.Error.WriteLine(help);
    return 2;
}

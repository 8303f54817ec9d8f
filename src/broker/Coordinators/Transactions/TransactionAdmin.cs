using System.Text.RegularExpressions;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Coordinators.Transactions;

/// <summary>
/// ListTransactions, versions 0 to 2, and DescribeTransactions. The caller hides the ids that the principal may not
/// see.
/// </summary>
internal sealed class TransactionAdmin(Dictionary<string, Transaction> transactions)
{
    private const int MaxPatternLength = 1_000;

    private static readonly HashSet<string> KnownStates =
        [.. Enum.GetNames<TransactionStatus>(), "Dead", "PrepareEpochFence"];

    public ListTransactionsResponse List(ListTransactionsRequest request, long nowMs)
    {
        if (!TryReadPattern(request.TransactionalIdPattern, out var pattern))
        {
            return new() { ErrorCode = ErrorCode.InvalidRegularExpression };
        }

        var response = new ListTransactionsResponse
        {
            UnknownStateFilters = request.StateFilters.FindAll(state => !KnownStates.Contains(state)),
        };
        var states = request.StateFilters.Where(KnownStates.Contains).ToHashSet();
        if (request.StateFilters.Count > 0 && states.Count == 0)
        {
            return response;
        }

        var producers = request.ProducerIdFilters.ToHashSet();
        foreach (var transaction in transactions.Values)
        {
            var state = transaction.Status.ToString();
            var matchesState = states.Count == 0 || states.Contains(state);
            var matchesProducer = producers.Count == 0 || producers.Contains(transaction.ProducerId);
            var matchesDuration = request.DurationFilter < 0 || nowMs - transaction.StartMs > request.DurationFilter;
            if (!matchesState || !matchesProducer || !matchesDuration)
            {
                continue;
            }

            if (pattern is null || pattern.IsMatch(transaction.Id))
            {
                response.TransactionStates.Add(
                    new()
                    {
                        TransactionalId = transaction.Id,
                        ProducerId = transaction.ProducerId,
                        TransactionState = state,
                    });
            }
        }

        return response;
    }

    public DescribeTransactionsResponse Describe(DescribeTransactionsRequest request) =>
        new() { TransactionStates = request.TransactionalIds.ConvertAll(DescribeTransactionalId) };

    private DescribeTransactionsResponse.TransactionStateStruct DescribeTransactionalId(string id)
    {
        if (!transactions.TryGetValue(id, out var transaction))
        {
            return new() { TransactionalId = id, ErrorCode = ErrorCode.TransactionalIdNotFound };
        }

        return DescribeTransaction(transaction);
    }

    private static DescribeTransactionsResponse.TransactionStateStruct DescribeTransaction(Transaction transaction) =>
        new()
        {
            TransactionalId = transaction.Id,
            TransactionState = transaction.Status.ToString(),
            TransactionTimeoutMs = transaction.TimeoutMs,
            TransactionStartTimeMs = transaction.StartMs,
            ProducerId = transaction.ProducerId,
            ProducerEpoch = transaction.Epoch,
            Topics =
            [
                .. transaction.Partitions.GroupBy(partition => partition.Topic)
                    .OrderBy(topic => topic.Key, StringComparer.Ordinal)
                    .Select(topic => new DescribeTransactionsResponse.TopicData
                    {
                        Topic = topic.Key,
                        Partitions = [.. topic.Select(partition => partition.Partition).Order()]
                    }),
            ],
        };

    /// <summary>Compiles a pattern that must match the whole id. Matching takes linear time for any pattern.</summary>
    private static bool TryReadPattern(string? text, out Regex? pattern)
    {
        pattern = null;
        if (string.IsNullOrEmpty(text))
        {
            return true;
        }

        if (text.Length > MaxPatternLength)
        {
            return false;
        }

        try
        {
            pattern = new Regex($"^(?:{text})\\z", RegexOptions.NonBacktracking | RegexOptions.CultureInvariant);
            return true;
        }
        catch (Exception e) when (e is ArgumentException or NotSupportedException)
        {
            return false;
        }
    }
}

package org.apache.kafka.common.utils;

import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;
import org.apache.kafka.common.errors.TimeoutException;

/** The plan's virtual time. It precedes the client's class of this name on the class path, as no setting takes a clock. */
public final class SystemTime implements Time {
    public static volatile long nowMs;

    public static SystemTime getSystemTime() {
        return new SystemTime();
    }

    @Override
    public long milliseconds() {
        return nowMs;
    }

    @Override
    public long nanoseconds() {
        return nowMs * 1_000_000;
    }

    @Override
    public void sleep(long durationMs) {
        long endMs = nowMs + durationMs;
        while (nowMs < endMs) {
            LockSupport.parkNanos(5_000_000);
        }
    }

    @Override
    public void waitObject(Object monitor, Supplier<Boolean> isDone, long endMs) throws InterruptedException {
        synchronized (monitor) {
            while (!isDone.get()) {
                if (nowMs >= endMs) {
                    throw new TimeoutException("The virtual time is over.");
                }
                monitor.wait(5);
            }
        }
    }
}
